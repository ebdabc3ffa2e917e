// npm run test:system -- audit-format: sends the same requests to Lockstep and Vault, and compares every field of their
// audit entries. OpenBao is the reference for namespaces, which Vault's community edition lacks.
import { parseArgs } from 'node:util';
import { AuditedServer, type AuditedServerOptions } from './audited-server.ts';
import { differences } from './differences.ts';
import {
  sendLogins,
  sendMfaLogin,
  sendPkiRequests,
  sendTokenRequests,
  sendUserRequests,
  sendWrappedRequests,
} from './requests.ts';
import { startIdentityProviders, startLockstep, startReference } from './servers.ts';

const usage = `usage: npm run test:system -- audit-format [--verbose]

Compares audit entries with those of Vault and OpenBao. Needs \`vault\`, \`bao\` and \`slapd\`.

  --verbose  list the accepted differences too
`;
const { values: options } = parseArgs({ options: { verbose: { type: 'boolean' }, help: { type: 'boolean' } } });
if (options.help === true) {
  process.stdout.write(usage);
  process.exit(0);
}

const counts = { passed: 0, failed: 0 };
const unusedDifferences = new Set(differences);
await using cleanup = new AsyncDisposableStack();
const providers = await startIdentityProviders(cleanup);
const lockstep = await startLockstep(cleanup);
await compare(await startReference(cleanup, 'Vault'), async (server) => {
  const token = await sendUserRequests(server);
  await sendTokenRequests(server, token);
  await sendWrappedRequests(server, token);
  await sendPkiRequests(server);
  await sendLogins(server, providers);
  await sendMfaLogin(server);
});
await compare(await startReference(cleanup, 'OpenBao'), async (server) => {
  await server.send('POST sys/namespaces/shop', {});
  await sendUserRequests(server, { 'X-Vault-Namespace': 'shop' });
  await server.send('GET shop/kv/data/app/none', undefined, { compare: 'namespace in the path' });
});
report(
  'differences.ts',
  [...unusedDifferences].map(({ pattern }) => `nothing matches ${pattern}`),
);
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exitCode = counts.failed === 0 ? 0 : 1;

async function compare(reference: AuditedServerOptions, send: (server: AuditedServer) => Promise<void>): Promise<void> {
  const ours = new AuditedServer(lockstep);
  const theirs = new AuditedServer(reference);
  await Promise.all([send(ours), send(theirs)]);
  for (const [request, expected] of theirs.entries) {
    const actual = ours.entries.get(request) ?? new Map<string, string>();
    const found = [...new Set([...expected.keys(), ...actual.keys()])]
      .filter((field) => actual.get(field) !== expected.get(field))
      .map(
        (field) =>
          `${request}, ${field}: Lockstep ${actual.get(field) ?? 'none'}; ${theirs.name} ${expected.get(field) ?? 'none'}`,
      );
    report(`${request} (${theirs.name})`, found.filter(isUnexpected));
  }
}

function isUnexpected(line: string): boolean {
  const accepted = differences.find(({ pattern }) => pattern.test(line));
  if (accepted === undefined) return true;
  unusedDifferences.delete(accepted);
  if (options.verbose === true) console.log(`accepted: ${line}`);
  return false;
}

function report(name: string, failures: readonly string[]): void {
  counts[failures.length === 0 ? 'passed' : 'failed']++;
  if (failures.length > 0) console.log([`FAIL ${name}`, ...failures].join('\n        '));
}
