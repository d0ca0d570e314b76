package files

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"maps"
	"path"
	"slices"
)

// isBundle reports whether a file has the name of a bundle of certificates. NixOS's own is several times as large as [MostText].
func isBundle(file string) bool {
	return slices.Contains([]string{".crt", ".pem", ".p11-kit"}, path.Ext(file))
}

// certificates returns the certificates in a PEM file, by their fingerprints.
func certificates(text string) map[string][]byte {
	all := map[string][]byte{}
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" && block.Type != "TRUSTED CERTIFICATE" {
			continue
		}
		// In OpenSSL's trusted form, settings follow the certificate.
		var certificate asn1.RawValue
		if _, err := asn1.Unmarshal(block.Bytes, &certificate); err != nil {
			certificate.FullBytes = block.Bytes
		}
		all[fmt.Sprintf("%x", sha256.Sum256(certificate.FullBytes))] = certificate.FullBytes
	}
	return all
}

// certificateChanges names the certificates that a bundle gains and loses.
func certificateChanges(before, after string) (items []Item) {
	was, is := certificates(before), certificates(after)
	add := func(state State, from, other map[string][]byte) {
		for _, fingerprint := range slices.Sorted(maps.Keys(from)) {
			if other[fingerprint] != nil {
				continue
			}
			name := "an unreadable certificate"
			if parsed, err := x509.ParseCertificate(from[fingerprint]); err == nil {
				name = cmp.Or(parsed.Subject.CommonName, parsed.Subject.String())
			}
			items = append(items, Item{Kind: Certificate, Name: name, State: state, Details: []string{"SHA-256 " + fingerprint[:16]}})
		}
	}
	add(Added, is, was)
	add(Removed, was, is)
	return items
}

// compareBundles compares two large bundles by their certificates. It reports false if it must wait for a store.
func (c *comparison) compareBundles(p *pair) bool {
	before, oldReady := c.bundle(p.was.path)
	after, newReady := c.bundle(p.is.path)
	if !oldReady || !newReady {
		return false
	}
	if before.Whole && after.Whole {
		c.summarize(p, certificateChanges(before.Text, after.Text))
	}
	return true
}
