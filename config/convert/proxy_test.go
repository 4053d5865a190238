package convert

import (
	"fmt"
	"strings"
	"testing"
)

func TestProxyFileIsConvertedAndNoPasswordIsCopied(t *testing.T) {
	result, err := Convert([]File{
		{"rmq-proxy.json", []byte(`{"grpcServerPort": 8091, "tlsKeyPassword": "canary", "initAuthenticationUser": "{\"password\":\"canary\"}"}`)},
		{"broker.conf", []byte(`brokerIP1 = 10.0.0.1
initAuthenticationUser = {"username":"a","password":"canary"}
initAuthenticationUser =
  {"username":"a","password":"canary"}
innerClientAuthenticationCredentials = {"accessKey":"a","secretKey":"canary"}
metricsGrpcExporterHeader = Authorization:canary
objectStoreSecretKey = canary
socksProxyConfig = {"0.0.0.0/0":{"password":"canary"}}`)},
	}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if text := fmt.Sprint(string(result.Text("hcl")), result.Remarks); strings.Contains(text, "canary") || result.Config.GRPC.Listen != ":8091" {
		t.Error(text)
	}
}
