// Starts the example server used in docs/engines/database-plugins.md.
import { startLedger } from './ledger-server.fixture.ts';

await startLedger({ username: 'admin', password: 'change-me' }, 7070);
