package objects

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// provider returns the first source of credentials that the user has given. It never falls back on
// another one, so nothing asks a metadata service unless Metadata is set.
func (c Credentials) provider() (*credentials.Credentials, error) {
	id, secret := os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
	switch {
	case c.File != "":
		return fromFile(c.File)
	case id != "" && secret != "":
		return credentials.NewStaticV4(id, secret, os.Getenv("AWS_SESSION_TOKEN")), nil
	case id != "" || secret != "":
		return nil, errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set")
	case c.Metadata:
		return credentials.NewIAM(""), nil
	}
	return nil, errors.New("S3 needs credentials: name a credentials file, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or allow the metadata service")
}

func fromFile(path string) (*credentials.Credentials, error) {
	if strings.Contains(path, "aws_secret_access_key") {
		// Checked first, because other errors would print the secret as the path.
		return nil, errors.New("expected the path of a credentials file, not its text")
	}
	profile := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
	provider := credentials.New(&credentialsFile{credentials.FileAWSCredentials{Filename: path, Profile: profile}})
	_, err := provider.GetWithContext(nil)
	return provider, err
}

// credentialsFile is a provider whose errors never quote the file. The library reads the file again for each request.
type credentialsFile struct{ credentials.FileAWSCredentials }

func (f *credentialsFile) Retrieve() (credentials.Value, error) {
	return f.RetrieveWithCredContext(nil)
}

func (f *credentialsFile) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	found, err := f.FileAWSCredentials.RetrieveWithCredContext(cc)
	if unreadable, ok := errors.AsType[*fs.PathError](err); ok {
		return found, fmt.Errorf("reading the credentials: %w", unreadable)
	}
	if err != nil || found.AccessKeyID == "" { // the parser's errors quote lines, which are secret
		return found, fmt.Errorf("%s must have the line [%s], and below it aws_access_key_id = ... and aws_secret_access_key = ..., in UTF-8 with these names in lower case", f.Filename, f.Profile)
	}
	return found, nil
}
