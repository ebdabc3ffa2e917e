import { Pool } from 'pg';

const { DB_HOST: host, DB_PORT: port, DB_NAME: database, DB_USERNAME: user, DB_PASSWORD: password } = process.env;
const { DATABASE_URL: connectionString } = process.env;
const address = connectionString
  ? { connectionString }
  : { host, port: port ? Number(port) : undefined, database, user, password };

// Behind a relay, a connection must not outlive its account.
export const pool = new Pool({ ...address, maxLifetimeSeconds: 3600 });
// The revocation of an account closes its idle connections.
pool.on('error', (error) => console.error(`database: ${error.message}`));
