// Test-only module, loaded into a node with `node --import`. Makes HMAC-SHA-256 fail, as a faulty OpenSSL provider
// would. Token lookups and audit lines need it but Raft does not, so the node replicates and answers requests with
// `internal`.
import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads';
import { type FaultFile, faultFileName } from './fault-file.ts';

if (isMainThread) setEnvironmentData(faultFileName, dirname(process.argv[process.argv.indexOf('--config') + 1] ?? ''));
const folder = getEnvironmentData(faultFileName);
assert(typeof folder === 'string');
const file = join(folder, faultFileName);
const { createHmac } = crypto;

crypto.createHmac = (algorithm, ...rest) => {
  if (algorithm === 'sha256' && isFailing()) throw new Error('error:0308010C:digital envelope routines::unsupported');
  return createHmac(algorithm, ...rest);
};
syncBuiltinESMExports();

function isFailing(): boolean {
  const { hmac }: FaultFile = JSON.parse(readFileSync(file, 'utf8'));
  return hmac === 'failing' || (hmac === 'failing-in-workers' && !isMainThread);
}
