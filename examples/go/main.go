// Issues a certificate through each of the given nodes: issue SERVICE_CONFIG CA_FILE TOKEN ROLE NODE [NODE...]
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	_ "google.golang.org/grpc/health" // Enables the health checks of the service config.
	"google.golang.org/grpc/metadata"

	pkiv1 "lockstep/api/pki/v1"
)

func main() {
	if len(os.Args) < 6 {
		log.Fatal("usage: issue SERVICE_CONFIG CA_FILE TOKEN ROLE NODE [NODE...]")
	}
	config, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	trust, err := credentials.NewClientTLSFromFile(os.Args[2], "")
	if err != nil {
		log.Fatal(err)
	}
	for _, node := range os.Args[5:] {
		conn, err := grpc.NewClient(node, grpc.WithTransportCredentials(trust), grpc.WithDefaultServiceConfig(string(config)))
		if err != nil {
			log.Fatal(err)
		}
		issued, err := issue(conn, os.Args[3], os.Args[4])
		conn.Close()
		if err != nil {
			log.Fatalf("%s: %v", node, err)
		}
		fmt.Printf("%s issued %s\n%s\n", node, issued.SerialNumber, issued.Certificate)
	}
}

func issue(conn *grpc.ClientConn, token, role string) (*pkiv1.IssueCertificateResponse, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	// The idempotency key makes it safe to retry the call on any node.
	ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token, "idempotency-key", rand.Text())
	request := &pkiv1.IssueCertificateRequest{Role: role, CommonName: "go.example.com"}
	return pkiv1.NewPkiServiceClient(conn).IssueCertificate(ctx, request)
}
