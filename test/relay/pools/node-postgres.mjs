import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';

const connectionString = process.env.DATABASE_URL;
const pool = new pg.Pool({ connectionString, max: 2, maxLifetimeSeconds: Number(process.argv[2]) });
// The pool discards an idle connection that fails, and no transaction is affected.
pool.on('error', () => undefined);
pool.on('connect', (client) => client.on('error', () => undefined));

async function transact() {
  const client = await pool.connect();
  try {
    await client.query('BEGIN');
    const { rows } = await client.query('INSERT INTO visits VALUES ($1) RETURNING session_user', ['node-postgres']);
    await client.query('COMMIT');
    return rows[0].session_user;
  } finally {
    client.release();
  }
}

async function work() {
  for (;;) {
    const line = await transact().then(
      (account) => `ok ${account}`,
      (error) => `error ${error.message}`,
    );
    process.stdout.write(`${line}\n`);
    await sleep(200);
  }
}

await Promise.all([work(), work()]);
