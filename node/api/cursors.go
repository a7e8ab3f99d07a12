package api

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"strings"

	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
)

// The tenant default lists its pending and running tasks from an index that all tenants share. A
// cursor is a position in that index, and may contain the id of another tenant's task. So it is
// encrypted for the keys of default that are not the operator's.

const sealedPrefix = "s." // No other cursor begins with it.

// sealCursor returns a cursor of pending or running tasks as the caller may see it.
func (s *Server) sealCursor(ctx context.Context, cursor string) (string, error) {
	who := access.From(ctx)
	if cursor == "" || who.Tenant != tenant.Default || who.Operator() || s.access.CallbackSecret == nil {
		return cursor, nil
	}
	aead, err := s.cursorCipher()
	if err != nil {
		return "", err
	}
	return sealedPrefix + base64.RawURLEncoding.EncodeToString(aead.Seal(nil, nil, []byte(cursor), nil)), nil
}

// openCursor is the inverse of sealCursor.
func (s *Server) openCursor(cursor string) (string, error) {
	text, sealed := strings.CutPrefix(cursor, sealedPrefix)
	if !sealed || s.access.CallbackSecret == nil {
		return cursor, nil
	}
	aead, err := s.cursorCipher()
	if err != nil {
		return "", err
	}
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		b, err = aead.Open(nil, nil, b, nil)
	}
	if err != nil {
		return "", invalid("cursor", "is invalid: use next_cursor of the previous page, or start again without a cursor")
	}
	return string(b), nil
}

// cursorCipher derives its key from the callback secret of default, which all nodes share and only
// the operator can read.
func (s *Server) cursorCipher() (cipher.AEAD, error) {
	secret, err := s.access.CallbackSecret(tenant.Default)
	if err != nil {
		return nil, err
	}
	key, err := hkdf.Key(sha256.New, []byte(secret), nil, "open-autoglm list cursors", 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
