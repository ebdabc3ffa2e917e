import { pool } from './database.mjs';

await pool.query('CREATE TABLE IF NOT EXISTS orders (id serial PRIMARY KEY, item text NOT NULL)');
const { rows } = await pool.query("SELECT session_user, tableowner FROM pg_tables WHERE tablename = 'orders'");
console.log(`Connected as ${rows[0].session_user}\nThe table orders belongs to ${rows[0].tableowner}`);
await pool.end();
