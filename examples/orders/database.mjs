import { Pool } from 'pg';

const { DB_HOST: host, DB_PORT: port, DB_NAME: database, DB_USERNAME: user, DB_PASSWORD: password } = process.env;

export const pool = new Pool({ host, port, database, user, password });
// The revocation of an account closes its idle connections.
pool.on('error', (error) => console.error(`database: ${error.message}`));
