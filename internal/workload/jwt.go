package workload

import (
	"context"

	"github.com/spiffe/go-spiffe/v2/bundle/jwtbundle"
	"github.com/spiffe/go-spiffe/v2/proto/spiffe/workload"
	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/structpb"
)

// NoToken starts the message of an error that Issued.Token returned. A gRPC status keeps its code.
const NoToken = "hexrd issued no JWT-SVID: " //nolint:gosec // not a credential

// FetchJWTSVID makes a token for the audiences that are asked for, of each identity or of one.
func (s *Server) FetchJWTSVID(ctx context.Context, req *workload.JWTSVIDRequest) (*workload.JWTSVIDResponse, error) {
	if err := fromWorkload(ctx); err != nil {
		return nil, err
	}
	if len(req.GetAudience()) == 0 {
		return nil, status.Error(codes.InvalidArgument, "a JWT-SVID needs an audience")
	}
	issued, _ := s.next()
	resp := &workload.JWTSVIDResponse{}
	for _, one := range append([]Issued{issued}, issued.Others...) {
		id := one.SVID.ID.String()
		if one.Token == nil || req.GetSpiffeId() != "" && req.GetSpiffeId() != id {
			continue
		}
		token, err := one.Token(ctx, req.GetAudience())
		if err != nil {
			return nil, status.Error(status.Code(err), NoToken+status.Convert(err).Message())
		}
		resp.Svids = append(resp.Svids, &workload.JWTSVID{SpiffeId: id, Svid: token})
	}
	if len(resp.Svids) == 0 {
		return nil, status.Error(codes.PermissionDenied, "no such identity is issued here")
	}
	return resp, nil
}

// FetchJWTBundles streams the JWT bundle.
func (s *Server) FetchJWTBundles(_ *workload.JWTBundlesRequest, out grpc.ServerStreamingServer[workload.JWTBundlesResponse]) error {
	return stream(s, out, func(i Issued) (*workload.JWTBundlesResponse, error) {
		all := []*jwtbundle.Bundle{i.JWT}
		for _, b := range i.Federated {
			all = append(all, b.JWTBundle())
		}
		bundles := map[string][]byte{}
		for _, b := range all {
			jwks, err := b.Marshal()
			if err != nil {
				return nil, err
			}
			bundles[b.TrustDomain().IDString()] = jwks
		}
		return &workload.JWTBundlesResponse{Bundles: bundles}, nil
	})
}

// ValidateJWTSVID verifies a token with the bundle as it is now.
func (s *Server) ValidateJWTSVID(ctx context.Context, req *workload.ValidateJWTSVIDRequest) (*workload.ValidateJWTSVIDResponse, error) {
	if err := fromWorkload(ctx); err != nil {
		return nil, err
	}
	issued, err := s.issue(ctx)
	if err != nil {
		return nil, status.Error(codes.Unavailable, "the bundle is unavailable: check that the cluster is running")
	}
	svid, err := jwtsvid.ParseAndValidate(req.GetSvid(), issued.JWT, []string{req.GetAudience()})
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, "not a valid JWT-SVID of this trust domain for that audience")
	}
	claims, err := structpb.NewStruct(svid.Claims)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, "the token's claims are not a JSON object")
	}
	return &workload.ValidateJWTSVIDResponse{SpiffeId: svid.ID.String(), Claims: claims}, nil
}
