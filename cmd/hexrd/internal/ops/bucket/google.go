package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"gocloud.dev/blob"
	"gocloud.dev/blob/driver"
	"gocloud.dev/gcerrors"
	"google.golang.org/api/googleapi"
	"google.golang.org/api/option"
	"google.golang.org/api/storage/v1"
)

// googleChunk is how much of an upload the client keeps, to send it again after a failure.
const googleChunk = 8 << 20

// googleBucket is a driver of gocloud.dev for Google's buckets, with Google's client of the JSON API. The one
// that gocloud.dev has goes over gRPC as well: with what it brings, the program would be 26 MB larger, and each
// command would start more slowly.
type googleBucket struct {
	objects *storage.ObjectsService
	name    string
}

// openGoogle takes gs://BUCKET, and ?endpoint=URL for a private one.
func openGoogle(ctx context.Context, u *url.URL) (*blob.Bucket, error) {
	options := []option.ClientOption{option.WithScopes(storage.DevstorageReadWriteScope)}
	if endpoint := u.Query().Get("endpoint"); endpoint != "" {
		options = append(options, option.WithEndpoint(endpoint))
	}
	s, err := storage.NewService(ctx, options...)
	if err != nil {
		return nil, err
	}
	return blob.NewBucket(&googleBucket{s.Objects, u.Host}), nil
}

func (b *googleBucket) NewTypedWriter(ctx context.Context, key, contentType string, o *driver.WriterOptions) (driver.Writer, error) {
	insert := b.objects.Insert(b.name, &storage.Object{Name: key}).WithRetry(nil, uploadRetryPolicy())
	if o.IfNotExist {
		insert.IfGenerationMatch(0)
	}
	in, out := io.Pipe()
	w := &googleWriter{PipeWriter: out, ctx: ctx, done: make(chan error, 1)}
	go func() {
		_, err := insert.Media(in, googleapi.ContentType(contentType), googleapi.ChunkSize(googleChunk)).Context(ctx).Do()
		_ = in.CloseWithError(err)
		w.done <- err
	}()
	return w, nil
}

// googleWriter is an upload. The object exists once Close has returned nil.
type googleWriter struct {
	*io.PipeWriter
	ctx  context.Context
	done chan error
}

func (w *googleWriter) Close() error {
	_ = w.CloseWithError(w.ctx.Err()) // the upload must not end as if this were all
	return <-w.done
}

func (b *googleBucket) NewRangeReader(ctx context.Context, key string, offset, length int64, _ *driver.ReaderOptions) (driver.Reader, error) {
	if offset != 0 || length >= 0 {
		return nil, errUnsupported
	}
	resp, err := retryGoogle(ctx, b.objects.Get(b.name, key).Context(ctx).Download) //nolint:bodyclose // the reader closes it
	if err != nil {
		return nil, err
	}
	return googleReader{resp.Body, resp.ContentLength}, nil
}

type googleReader struct {
	io.ReadCloser
	size int64
}

func (r googleReader) Attributes() *driver.ReaderAttributes {
	return &driver.ReaderAttributes{Size: r.size}
}
func (googleReader) As(any) bool { return false }

func (b *googleBucket) ListPaged(ctx context.Context, o *driver.ListOptions) (*driver.ListPage, error) {
	resp, err := retryGoogle(ctx, b.objects.List(b.name).Prefix(o.Prefix).Delimiter(o.Delimiter).PageToken(string(o.PageToken)).Context(ctx).Do)
	if err != nil {
		return nil, err
	}
	page := &driver.ListPage{NextPageToken: []byte(resp.NextPageToken)}
	for _, object := range resp.Items {
		page.Objects = append(page.Objects, &driver.ListObject{Key: object.Name, Size: int64(object.Size)})
	}
	return page, nil
}

func (b *googleBucket) Delete(ctx context.Context, key string, _ *driver.DeleteOptions) error {
	_, err := retryGoogle(ctx, func(...googleapi.CallOption) (any, error) {
		return nil, b.objects.Delete(b.name, key).Context(ctx).Do()
	})
	return err
}

func (b *googleBucket) ErrorCode(err error) gcerrors.ErrorCode {
	if failed, ok := errors.AsType[*googleapi.Error](err); ok {
		switch failed.Code {
		case http.StatusNotFound:
			return gcerrors.NotFound
		case http.StatusPreconditionFailed:
			return gcerrors.FailedPrecondition
		}
	}
	return gcerrors.Unknown
}

func (b *googleBucket) Close() error { return nil }

// errUnsupported is for what Folder doesn't need.
var errUnsupported = fmt.Errorf("gs: %w", errors.ErrUnsupported)

func (b *googleBucket) As(any) bool             { return false }
func (b *googleBucket) ErrorAs(error, any) bool { return false }

func (b *googleBucket) Attributes(context.Context, string) (*driver.Attributes, error) {
	return nil, errUnsupported
}

func (b *googleBucket) Copy(context.Context, string, string, *driver.CopyOptions) error {
	return errUnsupported
}

func (b *googleBucket) SignedURL(context.Context, string, *driver.SignedURLOptions) (string, error) {
	return "", errUnsupported
}
