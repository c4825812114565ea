package bucket

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/feature/s3/transfermanager"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// abortTimeout is short because an abort delays the exit after a signal.
const abortTimeout = 15 * time.Second

// abortS3 deletes the parts of the multipart upload that failed with cause, if there is one. S3 bills them until then.
// AWS's client tries this too, but with the upload's context, which is usually cancelled by then.
func (f *Folder) abortS3(ctx context.Context, name string, cause error) error {
	var c *s3.Client
	upload, ok := errors.AsType[transfermanager.MultipartUploadError](cause)
	if !ok || !f.bucket.As(&c) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	_, err := c.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &f.name, Key: new(f.prefix + name), UploadId: new(upload.UploadID())})
	if _, aborted := errors.AsType[*types.NoSuchUpload](err); err == nil || aborted {
		return nil
	}
	return fmt.Errorf("the uploaded parts remain in the bucket; check the permission s3:AbortMultipartUpload: %w", err)
}
