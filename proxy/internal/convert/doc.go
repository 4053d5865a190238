// Package convert translates between the values of gRPC clients and those of brokers. It validates names and messages
// (validate.go), turns stored messages into deliveries (deliver.go), and turns errors into status codes (status.go).
// It sends no request.
package convert
