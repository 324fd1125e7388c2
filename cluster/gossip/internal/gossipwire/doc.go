// Package gossipwire stands between memberlist and the network. It labels and encrypts outgoing
// messages, and it decrypts and checks incoming ones before memberlist sees them.
//
// The bytes on the network are those of a memberlist that has a label and a key. That memberlist
// could do the encryption itself, but version 0.7.0 has three shortcomings:
//   - It can't begin to encrypt while it runs, so a cluster would need three rolling restarts to get a key.
//   - It does not authenticate the version byte of an encrypted message. A recorded packet in which
//     that byte is changed can make it panic.
//   - It allocates what a message announces before the bytes have come, such as room for a million members.
package gossipwire
