// `npm run test:system -- failover` and `resize` check that clients leave an unhealthy node, and follow membership
// changes.
import { parseArgs } from 'node:util';
import { isolateNetwork } from '../../../scripts/isolate-network.ts';
import { BenchmarkArgs } from '../../support/benchmark-args.ts';
import { buildExamples } from '../../support/grpc-examples.ts';
import { faults } from './faults.ts';
import { type MatrixCase, runMatrix } from './run-matrix.ts';
import { runResize } from './run-resize.ts';

const usage = `usage: npm run test:system -- failover [--faults NAME,…] [--role ROLE] [--seed N] [--clients REGEXP]
       npm run test:system -- resize

  --faults    some of ${faults.map(({ name }) => name).join(', ')}
  --role      of the faulty node: alternating (default), leader, follower or both
  --seed 1    even and odd seeds alternate the roles in opposite ways
  --clients   run only the clients whose names match

Both tests need Linux and root. They run in their own network and mount namespaces.
`;

function readArguments() {
  try {
    const text = { type: 'string' } as const;
    const flag = { type: 'boolean' } as const;
    const { values } = parseArgs({
      options: { faults: text, role: text, seed: text, clients: text, resize: flag, unshared: flag, help: flag },
    });
    const args = new BenchmarkArgs(values);
    for (const name of ['faults', 'role', 'seed', 'clients']) args.requireAtMostOne(['resize', name]);
    return { ...values, cases: selectCases(args), clients: new RegExp(values.clients ?? '') };
  } catch (error) {
    console.error(`${String(error)}\n\n${usage}`);
    return process.exit(2);
  }
}

function selectCases(args: BenchmarkArgs): readonly MatrixCase[] {
  const choice = args.oneOf('role', ['alternating', 'leader', 'follower', 'both']);
  const seed = args.count('seed', 1, Number.MAX_SAFE_INTEGER);
  const names = args.text('faults', faults.map(({ name }) => name).join()).split(',');
  return names.flatMap((name) => {
    const fault = faults.find((one) => one.name === name);
    if (fault === undefined) throw new Error(`unknown fault "${name}"`);
    const alternate = (seed + faults.indexOf(fault)) % 2 === 0 ? 'leader' : 'follower';
    return (['follower', 'leader'] as const)
      .filter((role) => choice === 'both' || role === (choice === 'alternating' ? alternate : choice))
      .map((role) => ({ fault, role }));
  });
}

const { cases, clients, ...flags } = readArguments();
if (flags.help === true) {
  process.stdout.write(usage);
  process.exit(0);
}
if (flags.unshared !== true) {
  if (flags.resize !== true) buildExamples();
  process.execve?.('/usr/bin/env', ['env', 'unshare', '--mount', ...process.argv, '--unshared'], process.env);
}
isolateNetwork();
// Each child process has a listener that kills it at exit.
process.setMaxListeners(50);
const report = (line: string): void => console.log(`[${(performance.now() / 1000).toFixed(1).padStart(5)} s] ${line}`);
const failures = flags.resize === true ? await runResize(report) : await runMatrix(cases, clients, report);
for (const failure of failures) console.log(`FAILED: ${failure}`);
console.log(`${failures.length} failed`);
process.exit(failures.length === 0 ? 0 : 1);
