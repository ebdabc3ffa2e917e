// npm run test:system -- read-back: checks that each field reads back as in OpenBao or Vault, whatever was written.
import { parseArgs } from 'node:util';
import { startReferenceServer } from '../../support/reference-server.ts';
import { type DifferentialTestServers, withServers } from '../differential/servers.ts';
import type { Server } from '../differential/session.ts';
import { type Fixture, engineMounts, groupByFixture } from '../route-probes/fixtures.ts';
import { ProbedServer } from '../route-probes/probed-server.ts';
import { type Route, listRoutes, toPathPattern } from '../route-probes/routes.ts';
import { type Pair, compareResource } from './compare.ts';
import { differences } from './differences.ts';
import { generateVariables, listResources } from './resources.ts';
import { revertedReadBackFixes } from './reverted-fixes.ts';
import { checkOwnFields, checkVaultFields, checkVaultPaths } from './unshared-fields.ts';

const usage = `usage: npm run test:system -- read-back [options]

Writes typical, empty and reordered values to every field, in Lockstep and in OpenBao or Vault (\`bao\` and \`vault\` on
the PATH). Fails if a value reads back differently, or if only one server accepts it.

  --route REGEXP  compare only the routes whose path matches; ^$ checks only the fields that one server lacks
  --sabotage      revert each of these fixes in turn, and fail unless the comparison finds it:
                  ${revertedReadBackFixes.map(({ name }) => name).join(', ')}
  --verbose       list the accepted differences, and the fields that were not compared
`;

/** Lower bound of a complete run, about 5% below the actual count. Fewer mean that a fixture no longer works. */
const comparedFieldsMin = 540;

const options = parseOptions();
const counts = { fields: 0, passed: 0, failed: 0 };
const unusedDifferences = new Set(differences);
if (options.sabotage === true) await checkRevertedFixes();
else await checkRoutes();
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exitCode = counts.failed === 0 && counts.passed > 0 ? 0 : 1;

function parseOptions(): { route?: string; sabotage?: boolean; verbose?: boolean } {
  const flag = { type: 'boolean' } as const;
  try {
    const { values } = parseArgs({ options: { route: { type: 'string' }, sabotage: flag, verbose: flag, help: flag } });
    if (values.help !== true) return values;
  } catch (error) {
    process.stderr.write(`read-back: ${error instanceof Error ? error.message : ''}\n\n${usage}`);
    process.exit(2);
  }
  process.stdout.write(usage);
  process.exit(0);
}

function report(name: string, failures: readonly string[]): void {
  counts[failures.length === 0 ? 'passed' : 'failed']++;
  if (failures.length > 0) console.log([`FAIL ${name}`, ...failures].join('\n        '));
}

async function checkRoutes(): Promise<void> {
  await compareRoutes([], new RegExp(options.route ?? ''), report);
  console.log(`${counts.fields} fields compared`);
  if (options.route !== undefined) return;
  report('coverage', counts.fields < comparedFieldsMin ? [`fewer than ${comparedFieldsMin} fields`] : []);
  report(
    'differences.ts',
    [...unusedDifferences].map(({ pattern }) => `nothing matches ${pattern}`),
  );
}

async function checkRevertedFixes(): Promise<void> {
  for (const { name, routes, finding } of revertedReadBackFixes) {
    const sabotage = new URL(`../differential/sabotage.mjs?${name}`, import.meta.url).href;
    const found: string[] = [];
    await compareRoutes(['--import', sabotage], routes, (_, failures) => found.push(...failures));
    const line = found.find((failure) => finding.test(failure));
    if (line !== undefined) console.log(`${name}: ${line}`);
    report(name, line === undefined ? [`no difference matches ${finding}`] : []);
  }
}

/** Starts the three servers, and passes the unaccepted differences of each selected resource to `onResult`. */
async function compareRoutes(
  nodeArguments: readonly string[],
  selected: RegExp,
  onResult: typeof report,
): Promise<void> {
  const vault = await startReferenceServer({ program: 'vault' });
  try {
    await withServers(nodeArguments, async (servers) => {
      await compareServers({ ...servers, vault: { ...vault, agent: servers.openBao.agent } }, selected, onResult);
    });
  } finally {
    await vault.close();
  }
}

async function compareServers(
  servers: DifferentialTestServers & { readonly vault: Server },
  selected: RegExp,
  onResult: typeof report,
): Promise<void> {
  const variables = new Map([...servers.issuer.variables, ...generateVariables()]);
  const [ours, ...references] = await Promise.all([
    mountEngines('Lockstep', servers.lockstep),
    mountEngines('OpenBao', servers.openBao),
    mountEngines('Vault', servers.vault),
  ]);
  if (selected.test('')) {
    const [openBao, vault] = references;
    const lockstep = {
      document: ours.document,
      client: new ProbedServer(ours.server, variables, { hasAppliedIndex: false }),
    };
    onResult('fields that only Lockstep has', await checkOwnFields(lockstep, [openBao.document, vault.document]));
    onResult('fields that only Vault has', await checkVaultFields(lockstep, vault.document));
    onResult('paths that only Vault has', checkVaultPaths(vault.document, [ours.document, openBao.document]));
  }
  const compareFixture = async ([fixture, routes]: readonly [Fixture, readonly Route[]]): Promise<void> => {
    // A fixture needs its variables to remove its objects, so it keeps one client for each server.
    const clients = new Map<Server, ProbedServer>();
    const connect = ({ server }: MountedServer): ProbedServer => {
      const client = clients.get(server) ?? new ProbedServer(server, variables, { hasAppliedIndex: false });
      clients.set(server, client);
      client.use(fixture, []);
      return client;
    };
    for (const resource of listResources(routes, fixture).filter(({ route }) => selected.test(route.template))) {
      const pattern = toPathPattern(resource.route);
      const reference = references.find((one) => one.routes.some(({ template }) => pattern.test(template)));
      if (reference === undefined) continue;
      const pair: Pair = { servers: [connect(ours), connect(reference)], referenceName: reference.name };
      const { fieldCount, skipped, found } = await compareResource(pair, resource);
      const name = `${resource.method} ${resource.route.template}`;
      if (options.verbose === true && skipped.length > 0) console.log(`not compared: ${name}: ${skipped.join(', ')}`);
      counts.fields += fieldCount;
      if (fieldCount > 0) onResult(name, found.map((line) => `${name} ${line}`).filter(isUnexpected));
    }
    for (const client of clients.values()) {
      client.use({ paths: fixture.paths }, []);
      await client.reset();
    }
  };
  // The engines' fixtures are independent. The others share names, and run in sequence.
  const lanes = Map.groupBy(groupByFixture(ours.routes), ([{ paths }]) =>
    engineMounts.find(({ path }) => paths.test(`${path}/`)),
  );
  const remaining = lanes.values();
  const work = async (): Promise<void> => {
    for (const lane of remaining) for (const group of lane) await compareFixture(group);
  };
  await Promise.all([work(), work()]);
}

function isUnexpected(line: string): boolean {
  const accepted = differences.find(({ pattern }) => pattern.test(line));
  if (accepted === undefined) return true;
  unusedDifferences.delete(accepted);
  if (options.verbose === true) console.log(`accepted: ${line}`);
  return false;
}

interface MountedServer {
  readonly name: string;
  readonly server: Server;
  readonly document: unknown;
  readonly routes: readonly Route[];
}

/** Mounts each engine that the server has, and lists its routes. */
async function mountEngines(name: string, server: Server): Promise<MountedServer> {
  const probed = new ProbedServer(server, new Map(), { hasAppliedIndex: false });
  for (const { sysPath, type } of engineMounts) await probed.send('POST', sysPath, { type });
  const { body: document } = await probed.send('GET', 'sys/internal/specs/openapi');
  return { name, server, document, routes: listRoutes(document) };
}
