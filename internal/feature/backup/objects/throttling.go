package objects

import (
	"context"
	"net/http"
	"slices"

	"github.com/minio/minio-go/v7"
)

// busyCodes are the S3 error codes that indicate throttling, regardless of the HTTP status.
var busyCodes = []string{
	"SlowDown", "Throttling", "ThrottlingException", "KMS.ThrottlingException",
	"RequestLimitExceeded", "RequestThrottled",
}

func isBusyStatus(status int) bool {
	return status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable
}

// isBusy reports whether a call has failed because of throttling. ctx must come from beginCall.
func isBusy(ctx context.Context, answer minio.ErrorResponse) bool {
	if answer.StatusCode == 0 {
		return callOf(ctx).isThrottled.Load()
	}
	return isBusyStatus(answer.StatusCode) || slices.Contains(busyCodes, answer.Code)
}
