package clientversions

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// installed returns a directory of the user's cache that has these files, and in which the commands have succeeded.
// A name that begins with "testdata/" in place of a file's content stands for that file.
func installed(files map[string]string, commands ...[]string) (dir string, err error) {
	for name, content := range files {
		if strings.HasPrefix(content, "testdata/") {
			text, err := os.ReadFile(content)
			if err != nil {
				return "", err
			}
			files[name] = string(text)
		}
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(cache, "raftmq", "client-versions", fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, files, commands))))
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}

	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return "", err
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), "partial-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(partial)
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(partial, name), []byte(content), 0o644); err != nil {
			return "", err
		}
	}
	for _, command := range commands {
		if err := runIn(partial, command...); err != nil {
			return "", err
		}
	}
	if err := os.Rename(partial, dir); err != nil && !errors.Is(err, fs.ErrExist) { // another run may have been faster
		return "", err
	}
	return dir, nil
}

func runIn(dir string, command ...string) error {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, out)
	}
	return nil
}

func javaRemoting(version string) ([]string, error) {
	return java("Remoting", version, "rocketmq-client")
}

// javaRemotingWithACL is for the releases whose login is in an artifact of its own.
func javaRemotingWithACL(version string) ([]string, error) {
	return java("Remoting", version, "rocketmq-client", "rocketmq-acl")
}

func javaGRPC(version string) ([]string, error) { return java("Grpc", version, "rocketmq-client-java") }

func java(class, version string, artifacts ...string) ([]string, error) {
	pom := "<project><modelVersion>4.0.0</modelVersion><groupId>org.raftmq</groupId><artifactId>row</artifactId><version>1</version><dependencies>"
	for _, artifact := range artifacts {
		pom += fmt.Sprintf("<dependency><groupId>org.apache.rocketmq</groupId><artifactId>%s</artifactId><version>%s</version></dependency>", artifact, version)
	}
	pom += "</dependencies></project>"

	dir, err := installed(
		map[string]string{"pom.xml": pom, "Driver.java": "testdata/Driver.java", class + ".java": "testdata/" + class + ".java"},
		[]string{"mvn", "-q", "-B", "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies", "-DoutputDirectory=lib"},
		[]string{"javac", "-nowarn", "-proc:none", "-cp", "lib/*", "Driver.java", class + ".java"})
	return []string{
		"java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.home=.",
		"--add-opens=java.base/java.nio=ALL-UNNAMED", "--add-opens=java.base/java.lang=ALL-UNNAMED",
		"-cp", dir + ":" + dir + "/lib/*", class,
	}, err
}

func goRemoting(version string) ([]string, error) {
	// The JSON library that the old releases ask for crashes with today's Go.
	module := "module driver\ngo 1.21\nrequire github.com/json-iterator/go v1.1.12\nrequire github.com/apache/rocketmq-client-go/v2 v" + version
	dir, err := installed(map[string]string{"go.mod": module, "main.go": "testdata/driver.go.txt"}, []string{"go", "build", "-mod=mod", "."})
	return []string{filepath.Join(dir, "driver")}, err
}

func pythonRemoting(version string) ([]string, error) {
	return python("remoting", pip(".", "rocketmq=="+version))
}

// pythonOnCpp installs the package that brings no library with that of test/compat, which is the C++ client 2.1.0.
func pythonOnCpp(version string) ([]string, error) {
	requirements, err := filepath.Abs("../compat/cpp/requirements.txt")
	if err != nil {
		return nil, err
	}
	return python("remoting", pip(".", "rocketmq-client-python=="+version), pip("cpp", "--no-deps", "-r", requirements),
		[]string{"cp", "cpp/rocketmq/librocketmq.so", "rocketmq"})
}

func pythonGRPC(version string) ([]string, error) {
	return python("grpc", pip(".", "rocketmq-python-client=="+version))
}

func pip(target string, arguments ...string) []string {
	return append([]string{"python3", "-m", "pip", "install", "--quiet", "--target", target}, arguments...)
}

func python(protocol string, commands ...[]string) ([]string, error) {
	dir, err := installed(map[string]string{"driver.py": "testdata/driver.py"}, commands...)
	return []string{"python3", filepath.Join(dir, "driver.py"), protocol}, err
}

func aliONS(version string) ([]string, error) {
	dir, err := installed(map[string]string{"driver.js": "testdata/driver.js", "package.json": "{}"},
		[]string{"npm", "install", "--no-audit", "--no-fund", "ali-ons@" + version})
	return []string{"node", filepath.Join(dir, "driver.js")}, err
}

// compatDriver uses a driver of test/compat/v5, which pins the release.
func compatDriver(client string) func(string) ([]string, error) {
	return func(string) ([]string, error) {
		script, err := filepath.Abs("../../scripts/compat-v5.sh")
		if err != nil {
			return nil, err
		}
		return []string{"sh", "-c", `exec "$0" "$1" "$ROW_ADDRESS"`, script, client}, runIn(".", script, client, "build")
	}
}
