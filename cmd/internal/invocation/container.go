package invocation

import (
	"fmt"
	"os"
	"strings"
	"syscall"
)

// HealthDirVariable names the directory for the sockets of the serving processes. The container images set it.
const HealthDirVariable = "RAFTMQ_HEALTH_DIR"

// InContainer reports whether the process runs in one of raftmq's images, but not on Kubernetes.
func InContainer(environ []string) bool {
	return EnvValue(environ, HealthDirVariable) != "" && EnvValue(environ, "KUBERNETES_SERVICE_HOST") == ""
}

// MountAdvice returns the remedy for err if a container may not use a file, and otherwise "". It goes by the text,
// because the problems of a configuration keep nothing else of their cause.
func MountAdvice(environ []string, err error) string {
	if err == nil || !InContainer(environ) || os.Getuid() <= 0 {
		return ""
	}
	if text := err.Error(); !strings.Contains(text, syscall.EACCES.Error()) || strings.Contains(text, "chown") {
		return ""
	}
	return fmt.Sprintf("this container runs as user %d; on the host, give it the mounted folder: sudo chown -R %[1]d:%d FOLDER", os.Getuid(), os.Getgid())
}
