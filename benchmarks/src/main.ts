// The load harness: npm run bench -- NAME [options]
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { benchmarks } from './benches.ts';
import type { Benchmark } from './benchmark.ts';
import { keyExchangeGroup, restrictKeyExchange } from './key-exchange.ts';
import { BenchmarkArgs, UsageError } from '@lockstep/test/support/benchmark-args';

const usage = `usage: npm run bench -- NAME [options]

${[...new Set(Object.values(benchmarks))].map(({ usage: text }) => text).join('\n')}
  --json FILE       (every benchmark) also write the result to FILE
`;

function fail(message: string): never {
  process.stderr.write(`bench: ${message}\n\n${usage}`);
  process.exit(2);
}

const [name, ...rest] = process.argv.slice(2);
if (name === '--help' || name === '-h') {
  process.stdout.write(usage);
  process.exit(0);
}
const bench: Benchmark | undefined = name === undefined ? undefined : benchmarks[name];
if (bench === undefined) fail(name === undefined ? 'missing benchmark name' : `unknown benchmark ${name}`);

function parseCommandLine(benchmark: Benchmark): {
  readonly choices: BenchmarkArgs;
  readonly json: string | undefined;
} {
  const options = Object.fromEntries<{ readonly type: 'string' | 'boolean' }>([
    ...[...benchmark.options, 'json'].map((option) => [option, { type: 'string' }] as const),
    ...(benchmark.flags ?? []).map((flag) => [flag, { type: 'boolean' }] as const),
  ]);
  try {
    const { values, positionals } = parseArgs({
      args: rest,
      options,
      allowPositionals: benchmark.positionals !== undefined,
    });
    const [word, ...more] = positionals;
    if (
      benchmark.positionals !== undefined &&
      (more.length > 0 || word === undefined || !benchmark.positionals.includes(word))
    )
      return fail(`expected ${name} ${benchmark.positionals.join(' or ')}`);
    const json = values['json'];
    return { choices: new BenchmarkArgs({ ...values, name, word }), json: typeof json === 'string' ? json : undefined };
  } catch (error) {
    return fail(error instanceof Error ? error.message : String(error));
  }
}

const { choices: args, json } = parseCommandLine(bench);
const report = (line: string): void => void process.stderr.write(`bench: ${line}\n`);
restrictKeyExchange();
report(`TLS clients offer only the group ${keyExchangeGroup}`);
try {
  const result = { ...(await bench.run(args, report)), client_key_exchange: keyExchangeGroup };
  const text = `${JSON.stringify(result, null, 2)}\n`;
  process.stdout.write(text);
  if (json !== undefined) writeFileSync(json, text);
} catch (error) {
  if (error instanceof UsageError) fail(error.message);
  throw error;
}
