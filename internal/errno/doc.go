// Package errno recognises system errors by their POSIX names on every operating system.
//
// On Windows, package syscall defines names such as ECONNREFUSED, but sockets and files return other codes, so
// errors.Is never matches them. Use [Is] wherever the program branches on a socket error or a full disk. The package
// has no state.
package errno
