package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func main() {
	config, err := pgxpool.ParseConfig(os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	config.MaxConns = 2
	// The default of one hour is longer than any test.
	if os.Args[1] != "0" {
		if config.MaxConnLifetime, err = time.ParseDuration(os.Args[1] + "s"); err != nil {
			log.Fatal(err)
		}
	}
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		log.Fatal(err)
	}
	go work(pool)
	work(pool)
}

func work(pool *pgxpool.Pool) {
	ctx := context.Background()
	for {
		var account string
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			return tx.QueryRow(ctx, "INSERT INTO visits VALUES ($1) RETURNING session_user", "pgx").Scan(&account)
		})
		if err != nil {
			fmt.Println("error", err)
		} else {
			fmt.Println("ok", account)
		}
		time.Sleep(200 * time.Millisecond)
	}
}
