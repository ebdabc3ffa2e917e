import { isMissingFileError, LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { readStaticKey } from '@lockstep/seal/static/static-seal';
import { type ConfigProblem, listSchemaProblems } from '../../config-reader.ts';
import { type ConfigParseOptions, createSealsSchema } from '../../features/cluster/seals/seal-config.ts';
import {
  createDevModeAndDataDirSchema,
  createDynamicMembershipSchema,
  createStaticMembershipSchema,
} from './config-schema.ts';
import { addressSchema } from './listener-config.ts';

type Content = { readonly [key: string]: unknown };

/**
 * Returns the problems of a node configuration, including those that a node finds only when it opens its listeners and
 * seals. Opens no port and contacts no key service.
 *
 * @param file - The file against which relative paths are resolved.
 */
export function listConfigProblems(
  file: string,
  content: Content,
  env: ConfigParseOptions['env'],
): readonly ConfigProblem[] {
  const contextSchema = createDevModeAndDataDirSchema(file, env);
  const context = contextSchema.safeParse(content).data;
  if (context === undefined) return listSchemaProblems(contextSchema, content);
  const createSchema = content['members'] === undefined ? createDynamicMembershipSchema : createStaticMembershipSchema;
  return [
    ...listSchemaProblems(createSchema(context), content),
    ...listPortConflicts(content),
    ...listStaticKeyProblems(content, context),
  ];
}

function listPortConflicts(content: Content): readonly ConfigProblem[] {
  const listeners = ['http', 'peer', 'grpc'].flatMap((name) => {
    const settings = content[name];
    const address = addressSchema.safeParse(isObject(settings) ? settings['address'] : undefined).data;
    return address === undefined || address.port === 0 ? [] : [{ name, ...address }];
  });
  return listeners.flatMap(({ name, host, port }, index): readonly ConfigProblem[] => {
    const other = listeners
      .slice(0, index)
      .find((one) => one.port === port && (one.host === host || isWildcard(one.host) || isWildcard(host)));
    if (other === undefined) return [];
    return [
      {
        path: [name, 'address'],
        message: `${name}.address has the same port as ${other.name}.address`,
        kind: 'invalid',
      },
    ];
  });
}

function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

function listStaticKeyProblems({ seal }: Content, context: ConfigParseOptions): readonly ConfigProblem[] {
  return [seal].flat().flatMap((entry, index): readonly ConfigProblem[] => {
    const [{ type, settings } = { type: '', settings: {} }] = createSealsSchema(context).safeParse(entry).data ?? [];
    if (type !== 'static' || !('keyFile' in settings)) return [];
    try {
      readStaticKey(String(settings.keyFile));
      return [];
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      const path = ['seal', ...(Array.isArray(seal) ? [index] : []), 'key_file'];
      return [{ path, message: error.message, kind: isMissingFileError(error.cause) ? 'missing-input' : 'invalid' }];
    }
  });
}
