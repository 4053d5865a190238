package vfs

import (
	"io/fs"
	"os"
	"reflect"
	"regexp"

	"golang.org/x/sys/windows"
)

// privateToUser is the equivalent of mode 0600: an access control list for this user, the system and administrators,
// which inherits nothing.
func privateToUser() (*windows.SecurityAttributes, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	descriptor, err := windows.SecurityDescriptorFromString("D:P(A;;FA;;;" + user.User.Sid.String() + ")(A;;FA;;;SY)(A;;FA;;;BA)")
	if err != nil {
		return nil, err
	}
	return &windows.SecurityAttributes{
		Length:             uint32(reflect.TypeFor[windows.SecurityAttributes]().Size()),
		SecurityDescriptor: descriptor,
	}, nil
}

func stat(name string) (fs.FileInfo, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	return aclInfo{info, name}, nil
}

// aclInfo takes the permissions of group and others from the file's access control list. os.Stat reports them as those
// of the owner.
type aclInfo struct {
	fs.FileInfo
	path string
}

// openToAllUsers matches, in SDDL, a missing list or an entry that allows something to Everyone, Authenticated Users,
// Users, Interactive or Domain Users.
var openToAllUsers = regexp.MustCompile(`NO_ACCESS_CONTROL|\(A;[^)]*;(WD|AU|BU|IU|DU)\)`)

func (i aclInfo) Mode() fs.FileMode {
	descriptor, err := windows.GetNamedSecurityInfo(i.path, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil || descriptor == nil || openToAllUsers.MatchString(descriptor.String()) {
		return i.FileInfo.Mode()
	}
	return i.FileInfo.Mode() &^ 0o077
}
