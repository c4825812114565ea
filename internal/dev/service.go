package dev

import (
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"net/http"
	"time"

	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/quiet"
)

const serviceLife = 24 * time.Hour

// Service is a web server of this process that takes the place of one on the internet: a broker that
// trusts its certificate can be told to connect to it.
type Service struct {
	Address     string // on loopback
	Certificate []byte // PEM, its own CA

	server *http.Server
	done   chan struct{}
}

// ServeHTTPS answers for these host names, over HTTP/2 and HTTP/1.1.
func ServeHTTPS(h http.Handler, names ...string) (*Service, error) {
	return serveTLS(h, []string{"h2", "http/1.1"}, names)
}

// ServeHTTP1 is ServeHTTPS without HTTP/2.
func ServeHTTP1(h http.Handler, names ...string) (*Service, error) {
	return serveTLS(h, nil, names)
}

func serveTLS(h http.Handler, protocols, names []string) (*Service, error) {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), DNSNames: names, NotAfter: time.Now().Add(serviceLife), IsCA: true, BasicConstraintsValid: true,
	}
	pair, err := certpem.New(template, nil)
	if err != nil {
		return nil, err
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: protocols, Certificates: []tls.Certificate{pair},
	})
	if err != nil {
		return nil, err
	}
	s := &Service{
		Address: l.Addr().String(), Certificate: certpem.Encode(pair.Leaf.Raw), done: make(chan struct{}),
		server: &http.Server{Handler: h, ReadHeaderTimeout: 10 * time.Second, ErrorLog: quiet.HTTPServer(nil)},
	}
	go func() {
		defer close(s.done)
		_ = s.server.Serve(l)
	}()
	return s, nil
}

// Close ends the server and waits.
func (s *Service) Close() error {
	err := s.server.Close()
	<-s.done
	return err
}
