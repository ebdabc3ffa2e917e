import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import { listFilesByExtension, repositoryRoot } from './source-tree.ts';

/**
 * The members of each protobuf message, enum and service, keyed by full name. Clients and stored logs depend on them.
 * Each member is one line, such as `bytes certificate = 4`, to keep diffs readable.
 */
export type ProtoSchemaLockfile = { readonly [name: string]: readonly string[] };

export const protoLockFile: string = join(repositoryRoot, 'protos', 'lockstep.lock.json');

/** Lists the .proto files, relative to `protos/`. */
export function listProtoFiles(): readonly string[] {
  return listFilesByExtension(['.proto'], ['protos']).map((path) => path.slice('protos/'.length));
}

/** Parses the files and their imports, preserving the case of field names. Errors include the file and line. */
export function loadProtos(files: readonly string[]): protobuf.Root {
  const loaded = new protobuf.Root();
  loaded.resolvePath = (_origin, target) =>
    target.startsWith('google/protobuf/') ? target : join(repositoryRoot, 'protos', target);
  loaded.loadSync([...files], { keepCase: true, alternateCommentMode: true });
  loaded.resolveAll();
  return loaded;
}

export function buildProtoSchemaLockfile(loaded: protobuf.Root): ProtoSchemaLockfile {
  const described: { [name: string]: readonly string[] } = {};
  const visit = (node: protobuf.ReflectionObject): void => {
    const members = describeMembers(node);
    const name = node.fullName.replace(/^\./, '');
    if (members !== undefined && name.startsWith('lockstep.')) described[name] = members;
    if (node instanceof protobuf.Namespace) node.nestedArray.forEach(visit);
  };
  visit(loaded);
  return Object.fromEntries(Object.entries(described).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function describeMembers(node: protobuf.ReflectionObject): readonly string[] | undefined {
  if (node instanceof protobuf.Type)
    return [...node.fieldsArray.toSorted((a, b) => a.id - b.id).map(formatField), ...formatReserved(node)];
  if (node instanceof protobuf.Enum) {
    const values = Object.entries(node.values).sort(([, a], [, b]) => a - b);
    return values.map(([name, number]) => `${name} = ${number}`);
  }
  return node instanceof protobuf.Service ? node.methodsArray.map(formatMethod).sort() : undefined;
}

/** Formats the numbers and names of removed fields. They are locked too, so that they are never reused. */
function formatReserved(type: protobuf.Type): readonly string[] {
  const { reserved = [] } = type.toJSON();
  return reserved.map((item) => `reserved ${typeof item === 'string' ? `"${item}"` : [...new Set(item)].join(' to ')}`);
}

function formatField(field: protobuf.Field): string {
  const type = field.resolvedType?.fullName.replace(/^\./, '') ?? field.type;
  const oneof = field.partOf === null || field.partOf.isProto3Optional ? '' : `oneof ${field.partOf.name}: `;
  const label = field.repeated ? 'repeated ' : field.options?.['proto3_optional'] === true ? 'optional ' : '';
  const fullType = field instanceof protobuf.MapField ? `map<${field.keyType}, ${type}>` : type;
  return `${oneof}${label}${fullType} ${field.name} = ${field.id}`;
}

function formatMethod(method: protobuf.Method): string {
  const side = (type: protobuf.Type | null, streams: boolean | undefined): string =>
    `${streams === true ? 'stream ' : ''}${type?.fullName.replace(/^\./, '') ?? '?'}`;
  const request = side(method.resolvedRequestType, method.requestStream);
  return `${method.name}(${request}) returns (${side(method.resolvedResponseType, method.responseStream)})`;
}

/** Lists locked definitions that were changed or removed. Renaming a field counts, because it breaks the JSON form. */
export function findBreakingChanges(lock: ProtoSchemaLockfile, current: ProtoSchemaLockfile): readonly string[] {
  return Object.entries(lock).flatMap(([name, members]) => {
    const currentMembers = current[name];
    if (currentMembers === undefined) return [`${name} was removed`];
    return members.filter((member) => !currentMembers.includes(member)).map((member) => `${name} had: ${member}`);
  });
}

export function readProtoLock(): ProtoSchemaLockfile {
  return JSON.parse(readFileSync(protoLockFile, 'utf8'));
}

export function writeProtoLock(lock: ProtoSchemaLockfile): void {
  writeFileSync(protoLockFile, `${JSON.stringify(lock, undefined, 2)}\n`);
}
