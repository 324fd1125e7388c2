package event

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// keyInText matches a key's name in a text, such as an error that another member has sent. A text
// that was cut off may lack the closing quote.
var keyInText = regexp.MustCompile(`\bkey "(?:[^"\\]|\\.?)*(?:"|$)`)

// keyHider replaces the names of keys by hashes, because names are often secrets or personal data,
// and people without any grant read logs. Equal names get equal hashes, so a log still shows that a
// key recurs. The secret keeps a reader from testing guesses, and is new at each start.
type keyHider struct{ secret []byte }

func newKeyHider() keyHider { return keyHider{[]byte(rand.Text())} }

// hide returns a without the names of keys. The attribute must be a result of frozen().
func (h keyHider) hide(a slog.Attr) slog.Attr {
	switch kind := a.Value.Kind(); {
	case kind == slog.KindGroup:
		group := slices.Clone(a.Value.Group())
		for i := range group {
			group[i] = h.hide(group[i])
		}
		a.Value = slog.GroupValue(group...)
	case kind != slog.KindString:
	case a.Key == "key" || strings.HasSuffix(a.Key, "_key"):
		a.Value = slog.StringValue(h.hash(a.Value.String()))
	default:
		a.Value = slog.StringValue(h.hideInText(a.Value.String()))
	}
	return a
}

func (h keyHider) hideInText(text string) string {
	return keyInText.ReplaceAllStringFunc(text, func(match string) string {
		name := strings.TrimPrefix(match, "key ")
		if unquoted, err := strconv.Unquote(name); err == nil {
			name = unquoted
		}
		return "key " + h.hash(name)
	})
}

// hash returns what stands for a key's name in the log. Some requests have no key: their empty name stays.
func (h keyHider) hash(name string) string {
	if name == "" {
		return ""
	}
	mac := hmac.New(sha256.New, h.secret)
	mac.Write([]byte(name))
	return fmt.Sprintf("#%.6x", mac.Sum(nil))
}
