import type { Json, JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import { literalKey } from '@lockstep/reports/cluster-file';
import { namePattern } from '@lockstep/service/names';
import { serviceFileKeys } from '@lockstep/service/parse-definition';
import { variableKeys } from '@lockstep/service/delivery/parse-variables';
import type { ApiClient } from '../../connection/api.ts';
import { namespaceAccessFields, namespaceQuotaFields } from '../../api/namespace/namespaces.ts';
import { formatValue } from '../../program/output.ts';
import { mfaEnforcementDefaults, mfaMethodDefaults } from './kinds/mfa.ts';
import { pluginNamePattern } from './kinds/plugins.ts';
import { getNestedObject, type WritablePath, listWritablePaths } from './writable-paths.ts';

const text = { type: 'string' };
const texts = { type: 'array', items: text };
const names = { type: 'object', additionalProperties: text };
const reference = {
  description: 'A value that is generated, or read from a file or environment variable',
  type: 'object',
  minProperties: 1,
  maxProperties: 1,
  additionalProperties: false,
  properties: { env: text, file: text, generate: { type: 'integer', minimum: 8, maximum: 1024 } },
};
const literal = { type: 'object', description: 'Fields whose values are data, even if they look like references' };

const mapOfObjects = { type: 'object', additionalProperties: { type: 'object' } };

const serviceName = { ...text, pattern: String.raw`${namePattern.source}|\$ENV|\$\{ENV\}` };
const repository = {
  ...buildClosedSchema(['repository', 'branch', 'tag', 'environment'], text),
  required: ['repository'],
};
const places = {
  hosts: { anyOf: [serviceName, { type: 'array', items: serviceName }], description: 'One or more host groups' },
  kubernetes: { ...text, description: 'A service account, as NAMESPACE/NAME' },
  github: repository,
  gitlab: repository,
};
const definition = {
  type: 'object',
  additionalProperties: false,
  properties: {
    owner: { ...text, description: 'The identity group that owns the service' },
    runs_on: {
      type: 'object',
      additionalProperties: false,
      oneOf: Object.keys(places).map((place) => ({ required: [place] })),
      properties: { ...places, mount: { ...text, description: 'The path of the auth method' } },
    },
    env_from: { ...texts, description: 'Secrets whose fields become variables of the same names' },
    env: {
      type: 'object',
      additionalProperties: { anyOf: [text, buildClosedSchema(variableKeys, {})] },
      description: 'Maps a prefix to PATH, or a variable to PATH#FIELD, a value or a template',
    },
    require: { ...texts, description: 'The variables that must be set and not empty' },
    allow: { type: 'object', additionalProperties: { type: 'array', items: { enum: ['read', 'update'] } } },
    rollout: buildClosedSchema(['max_parallel'], {}),
    files: { type: 'object', additionalProperties: buildClosedSchema(serviceFileKeys, {}) },
    peers: { type: 'array', items: serviceName, description: 'The services that may call this one' },
    identity: { type: 'array', items: { enum: ['svid', 'token'] } },
  },
};

const environments = {
  type: 'object',
  additionalProperties: definition,
  description: 'The keys that differ, by the name of an environment',
};
const service = { ...definition, properties: { ...definition.properties, environments } };

/** The sections that do not depend on the cluster's OpenAPI document. */
const fixedSections = {
  policies: { type: 'object', additionalProperties: text },
  external_keys: {
    type: 'object',
    additionalProperties: {
      type: 'object',
      required: ['plugin'],
      properties: {
        plugin: { enum: ['pkcs11', 'awskms', 'transit'] },
        regions: mapOfObjects,
        keys: { type: 'object', additionalProperties: { type: 'object', properties: { grants: texts } } },
      },
    },
  },
  pki: {
    type: 'object',
    additionalProperties: {
      type: 'object',
      anyOf: [{ required: ['common_name'] }, { required: ['certificate', 'external_key_ref'] }],
      properties: {
        common_name: text,
        issuer: { ...text, description: 'The mount whose CA signs this CA' },
        external_key_ref: { ...text, description: "The CA's key in an HSM or a KMS, as CONFIG:KEY" },
        certificate: { description: 'The existing certificate of the external key, and its chain, in PEM' },
      },
    },
  },
  identity: {
    type: 'object',
    additionalProperties: false,
    patternProperties: {
      '^entities/.+$': { type: 'object', properties: { policies: texts, metadata: names, aliases: names } },
      '^groups/.+$': {
        type: 'object',
        properties: {
          policies: texts,
          metadata: names,
          aliases: names,
          members: texts,
          member_groups: texts,
          type: text,
        },
      },
    },
  },
  mfa: {
    type: 'object',
    additionalProperties: false,
    patternProperties: {
      '^methods/[^/]+$': {
        type: 'object',
        required: ['issuer'],
        properties: mapFields(mfaMethodDefaults, { type: ['string', 'integer'] }),
      },
      '^enforcements/[^/]+$': {
        type: 'object',
        required: ['methods'],
        properties: mapFields(mfaEnforcementDefaults, texts),
      },
    },
  },
  secrets: mapOfObjects,
  services: { type: 'object', propertyNames: serviceName, additionalProperties: service },
  namespaces: { type: 'object', additionalProperties: { $ref: '#/definitions/namespace' } },
};

const namespaceSettings = {
  custom_metadata: names,
  quotas: buildClosedSchema(namespaceQuotaFields, { type: 'integer', minimum: 0 }),
  access: buildClosedSchema(namespaceAccessFields, texts),
  prune: { type: 'boolean', description: 'Whether --prune deletes undeclared resources in this namespace' },
};

function mapFields(fields: JsonObject, schema: JsonObject): JsonObject {
  return Object.fromEntries(Object.keys(fields).map((name) => [name, schema]));
}

function buildClosedSchema(fields: readonly string[], schema: JsonObject): JsonObject {
  const properties = Object.fromEntries(fields.map((name) => [name, schema]));
  return { type: 'object', additionalProperties: false, properties };
}

/** Builds a JSON Schema (draft 7) for cluster files from the cluster's OpenAPI document. */
export async function buildClusterFileSchema(api: ApiClient): Promise<JsonObject> {
  const paths = await listWritablePaths(api);
  const mountSchema = (properties: JsonObject): JsonObject => ({
    type: 'object',
    additionalProperties: { type: 'object', required: ['type'], properties },
  });
  const { data = {} } = await api.call('read', 'sys/internal/specs/openapi');
  const requestFields = (path: string): JsonObject =>
    widenFieldTypes(
      getNestedObject(
        data,
        'paths',
        path,
        'post',
        'requestBody',
        'content',
        'application/json',
        'schema',
        'properties',
      ),
    );
  const sections = {
    mounts: mountSchema(requestFields('/sys/mounts/{path}')),
    auth: mountSchema(requestFields('/sys/auth/{path}')),
    ...fixedSections,
  };
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Lockstep cluster file',
    type: 'object',
    additionalProperties: false,
    definitions: {
      reference,
      namespace: {
        type: 'object',
        additionalProperties: false,
        // A child namespace has its own mounts, so the paths of its objects are unknown here.
        properties: { ...namespaceSettings, ...sections, objects: mapOfObjects },
      },
    },
    properties: {
      ...sections,
      objects: { type: 'object', patternProperties: Object.fromEntries(paths.map(objectSchema)) },
      plugins: {
        type: 'object',
        propertyNames: { pattern: pluginNamePattern.source },
        additionalProperties: {
          type: 'object',
          additionalProperties: false,
          required: ['sha256'],
          properties: { sha256: text, command: text, args: texts, env: { type: 'object' }, ignore_changes: texts },
        },
      },
      audit: mountSchema({ type: text, description: text, options: { type: 'object' } }),
    },
  };
}

function objectSchema({ folder, isFolder, fields }: WritablePath): readonly [string, JsonObject] {
  const plain = folder.replaceAll(/[.+*?^$()[\]{}|\\]/g, String.raw`\$&`);
  return [
    `^${plain}${isFolder ? '/[^/]+' : ''}$`,
    { type: 'object', properties: { ...widenFieldTypes(fields), [literalKey]: literal, ignore_changes: texts } },
  ];
}

/**
 * Widens field schemas to the forms that the API also accepts: numeric strings, comma-separated lists and durations in
 * seconds.
 */
function widenFieldTypes(fields: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(fields).map(([name, field]) => [
      name,
      isJsonObject(field)
        ? {
            description: field['description'] ?? '',
            anyOf: [getAcceptedTypes(field), { $ref: '#/definitions/reference' }],
          }
        : true,
    ]),
  );
}

function getAcceptedTypes({ type, format, items }: JsonObject): JsonObject {
  const types: { readonly [type: string]: Json } = {
    array: ['array', 'string'],
    boolean: ['boolean', 'string'],
    integer: ['integer', 'string'],
    object: 'object',
  };
  const accepted = format === 'duration' ? ['string', 'number'] : (types[formatValue(type)] ?? ['string', 'number']);
  return {
    type: accepted,
    ...(items === undefined ? {} : { items: { anyOf: [items, { $ref: '#/definitions/reference' }] } }),
  };
}
