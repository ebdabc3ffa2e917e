import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { type AnyDefinition, loadSync, type PackageDefinition, type ServiceDefinition } from '@grpc/proto-loader';

const files = [
  'lockstep/sys/v1/sys.proto',
  'lockstep/sys/v1/cluster.proto',
  'lockstep/sys/v1/lease.proto',
  'lockstep/sys/v1/event.proto',
  'lockstep/kv/v1/kv.proto',
  'lockstep/pki/v1/pki.proto',
  'lockstep/auth/v1/token.proto',
  'lockstep/auth/v1/login.proto',
  'lockstep/database/v1/database.proto',
  'grpc/health/v1/health.proto',
];

/**
 * Loads the public API's protos. Field names keep their case, and unset fields stay absent so that the route's defaults
 * apply.
 */
export function loadProtos(): PackageDefinition {
  const root = dirname(createRequire(import.meta.url).resolve('@lockstep/protos/package.json'));
  return loadSync(files, { includeDirs: [root], keepCase: true, longs: Number, enums: String });
}

export function getServiceDefinition(protos: PackageDefinition, name: string): ServiceDefinition {
  const found = protos[name];
  if (found === undefined || !isService(found)) throw new Error(`protos have no service ${name}`);
  return found;
}

function isService(definition: AnyDefinition): definition is ServiceDefinition {
  return !('format' in definition);
}

const jsonSuffix = '_json';

/** Returns the names of a message's `*_json` fields, without the suffix. */
export function listJsonFields(messageType: object): readonly string[] {
  if (!('field' in messageType) || !Array.isArray(messageType.field)) throw new Error('not a message type');
  return messageType.field
    .map((field: { readonly name: string }) => field.name)
    .filter((name) => name.endsWith(jsonSuffix))
    .map((name) => name.slice(0, -jsonSuffix.length));
}
