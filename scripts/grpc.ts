// Sends one gRPC request to a node and prints the response. Useful if no gRPC client is installed.
import type { JsonObject, Operation } from '@lockstep/client/client';
import { openClient } from '@lockstep/client/grpc-client';

const usage = `usage: scripts/grpc OPERATION PATH [JSON]

  OPERATION   read, list, write, patch or delete
  PATH        like secret/data/greeting
  JSON        an object with the data to write or the parameters of a read

  LOCKSTEP_ADDR or VAULT_ADDR      the node's gRPC address: host:port, or http://host:port without TLS
  LOCKSTEP_CACERT or VAULT_CACERT  the CA certificate file for verifying the node
  LOCKSTEP_TOKEN or VAULT_TOKEN    the token
`;

const operations: readonly Operation[] = ['read', 'list', 'write', 'patch', 'delete'];

function fail(message: string): never {
  process.stderr.write(`grpc: ${message}\n\n${usage}`);
  process.exit(1);
}

function readSetting(name: string): string | undefined {
  return process.env[`LOCKSTEP_${name}`] || process.env[`VAULT_${name}`] || undefined;
}

function parseJsonObject(text: string): JsonObject {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return fail('JSON is not valid');
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return fail('JSON must be an object');
  return { ...value };
}

const [operationName, path, json, ...rest] = process.argv.slice(2);
const operation = operations.find((known) => known === operationName);
const address = readSetting('ADDR');
if (operation === undefined)
  fail(operationName === undefined ? 'an operation is missing' : `unknown operation "${operationName}"`);
if (path === undefined) fail('a path is missing');
if (rest.length > 0) fail(`unexpected argument ${rest[0]}`);
if (address === undefined) fail('LOCKSTEP_ADDR is not set');
const caFile = readSetting('CACERT');
const token = readSetting('TOKEN');
const client = openClient({
  addresses: [address],
  ...(caFile === undefined ? {} : { caFile }),
  ...(token === undefined ? {} : { token }),
});
const outcome = await client.request(operation, path, json === undefined ? undefined : parseJsonObject(json));
client.close();
if (outcome.kind === 'applied') process.stdout.write(`${JSON.stringify(outcome.data, null, 2)}\n`);
else process.stderr.write(`grpc: ${outcome.kind === 'refused' ? outcome.code : 'unknown'}: ${outcome.message}\n`);
// Exit with 2 if the request failed, as the CLI does.
process.exitCode = outcome.kind === 'applied' ? 0 : 2;
