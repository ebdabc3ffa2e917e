// The server of docs/engines/database-plugins.md, to try the page on.
import { startLedger } from './ledger-server.fixture.ts';

await startLedger({ username: 'admin', password: 'change-me' }, 7070);
