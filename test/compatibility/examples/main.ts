// `npm run test:system -- examples` runs the programs in examples/ against a cluster and verifies their output.
import { spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pkiRoleName, setUpPki } from '../../support/pki-cluster.ts';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { repositoryRoot } from '../../../scripts/source-tree.ts';

/** Timeout per example. The first run downloads gRPC, and compiles it for Go. */
const exampleTimeoutMs = 180_000;
/** Directory that caches the Python packages between runs. */
const pythonFolder = join(repositoryRoot, '.lockstep', 'python');

type ExampleResult =
  | { readonly kind: 'passed' }
  | { readonly kind: 'failed'; readonly reason: string }
  | { readonly kind: 'skipped'; readonly reason: string };

interface ProgramResult {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

function run(command: string, args: readonly string[]): Promise<ProgramResult> {
  return new Promise((resolve) => {
    const env = { ...process.env, LOCKSTEP_PYTHON_DIR: pythonFolder };
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], timeout: exampleTimeoutMs, env });
    const output: { [stream in 'stdout' | 'stderr']: string } = { stdout: '', stderr: '' };
    child.stdout.on('data', (chunk: Buffer) => (output.stdout += chunk.toString()));
    child.stderr.on('data', (chunk: Buffer) => (output.stderr += chunk.toString()));
    child.on('error', (error) => resolve({ ...output, status: 127, stderr: error.message }));
    child.on('close', (code) => resolve({ ...output, status: code ?? 1 }));
  });
}

async function runPythonExample(cluster: TestCluster, ca: X509Certificate): Promise<ExampleResult> {
  const python = await run('python3', ['-c', 'import venv, ensurepip']);
  if (python.status !== 0) return { kind: 'skipped', reason: 'python3 with venv is not installed' };
  const result = await runIssuingExample('python', cluster, ca);
  if (result.kind !== 'failed' || existsSync(join(pythonFolder, 'installed'))) return result;
  return { kind: 'skipped', reason: `cannot install the Python packages: ${result.reason}` };
}

async function runGoExample(cluster: TestCluster, ca: X509Certificate): Promise<ExampleResult> {
  if ((await run('go', ['version'])).status !== 0) return { kind: 'skipped', reason: 'go is not installed' };
  return await runIssuingExample('go', cluster, ca);
}

/** Runs an example that issues one certificate through each of two nodes, and verifies the certificates. */
async function runIssuingExample(name: string, cluster: TestCluster, ca: X509Certificate): Promise<ExampleResult> {
  const nodes = cluster.nodes.slice(0, 2).map((node) => node.grpc);
  const script = join(repositoryRoot, 'examples', name, 'run.sh');
  const result = await run(script, [cluster.caFile, cluster.rootToken, pkiRoleName, ...nodes]);
  if (result.status !== 0) return { kind: 'failed', reason: result.stderr.trim().split('\n').at(-1) ?? '' };
  const issued = result.stdout.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const verified = issued.filter((pem) => new X509Certificate(pem).verify(ca.publicKey));
  return verified.length === nodes.length
    ? { kind: 'passed' }
    : {
        kind: 'failed',
        reason: `only ${verified.length} of ${nodes.length} certificates were signed by the cluster's CA`,
      };
}

async function main(): Promise<number> {
  await using cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
  const ca = new X509Certificate(await setUpPki(cluster));
  console.log('running examples/python and examples/go');
  const [python, go] = await Promise.all([runPythonExample(cluster, ca), runGoExample(cluster, ca)]);
  const verdicts = Object.entries({ python, go });
  for (const [name, verdict] of verdicts)
    if (verdict.kind !== 'passed') console.log(`${verdict.kind}  examples/${name}: ${verdict.reason}`);
  const count = (kind: ExampleResult['kind']): number => verdicts.filter(([, verdict]) => verdict.kind === kind).length;
  const skipped = count('skipped') > 0 ? `, ${count('skipped')} skipped` : '';
  console.log(`${count('passed')} passed, ${count('failed')} failed${skipped}`);
  return count('failed');
}

process.exitCode = await main();
