// Entry point of a script plugin's process. plugin-process.ts starts it and communicates over file descriptor 3. The
// first message contains the plugin's source, and its response says whether the plugin has loaded.
import { closeSync, existsSync, fstatSync, readdirSync } from 'node:fs';
import { createRequire, isBuiltin, registerHooks, stripTypeScriptTypes } from 'node:module';
import { Socket } from 'node:net';
import { compileFunction } from 'node:vm';
import { getErrorMessage } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { type PluginMessage, readMessages, sendMessage } from './messages.ts';

/** A made-up file URL for the plugin. Bundled code needs one, because it calls `createRequire(import.meta.url)`. */
const pluginUrl = new URL('plugin.mjs', import.meta.url).href;

if (process.platform === 'linux') closeInheritedFiles();
serve(new Socket({ fd: 3, readable: true, writable: true }));

/**
 * LevelDB 1.20 opens files without O_CLOEXEC, so this process inherits writable descriptors of the Raft log. The
 * permission model of Node.js does not restrict open descriptors.
 */
function closeInheritedFiles(): void {
  for (const descriptor of readdirSync('/proc/self/fdinfo').map(Number)) {
    // The list includes the descriptor that was used to read it, which is closed by now.
    const isOpen = existsSync(`/proc/self/fdinfo/${descriptor}`);
    if (descriptor > 3 && isOpen && fstatSync(descriptor).isFile()) closeSync(descriptor);
  }
}

function serve(node: Socket): void {
  const inFlight = new Map<unknown, AbortController>();
  let plugin: Promise<PluginMessage> | undefined;
  // The pipe closes when the node exits or stops the plugin.
  node.on('close', () => process.exit(0));
  node.on('error', () => process.exit(1));
  readMessages(
    node,
    (message) => {
      if (plugin === undefined) {
        plugin = load(String(message['source']), message['isTypeScript'] === true);
        // The reason for a load failure is in the response to each call.
        plugin.then(
          () => sendMessage(node, { id: message['id'], isLoaded: true }),
          () => sendMessage(node, { id: message['id'], isLoaded: false }),
        );
      } else if (message['cancel'] === undefined) {
        const controller = new AbortController();
        inFlight.set(message['id'], controller);
        void handleCall(plugin, message, controller.signal).then((reply) => {
          inFlight.delete(message['id']);
          sendMessage(node, reply);
        });
      } else inFlight.get(message['cancel'])?.abort();
    },
    () => process.exit(1),
  );
}

/**
 * Loads the plugin from source. Only Node.js and Lockstep modules may be imported, because the pinned hash must cover
 * all plugin code.
 */
async function load(source: string, isTypeScript: boolean): Promise<PluginMessage> {
  const code = isTypeScript ? stripTypeScriptTypes(source) : source;
  registerHooks({
    resolve: (specifier, context, next) => {
      if (specifier === pluginUrl) return { url: pluginUrl, shortCircuit: true };
      if (context.parentURL !== pluginUrl || isBuiltin(specifier)) return next(specifier, context);
      if (/^@lockstep\/(database-plugin|contract)(\/|$)/.test(specifier))
        return next(specifier, { ...context, parentURL: import.meta.url });
      const message = `cannot import "${specifier}": a plugin must be a single file, so bundle its dependencies`;
      // Use the standard error code, which drivers check when they try to load an optional dependency.
      throw Object.assign(new Error(message), { code: 'MODULE_NOT_FOUND' });
    },
    load: (url, context, next) =>
      url === pluginUrl ? { format: 'module', source: code, shortCircuit: true } : next(url, context),
  });
  // Define a global `require`, because a CommonJS driver still calls it after being bundled into an ES module.
  Object.assign(globalThis, { require: createRequire(pluginUrl) });
  const loaded: PluginMessage = runCommonJs(code) ?? (await import(pluginUrl));
  if (isObject(loaded['plugin'])) return loaded['plugin'];
  throw new Error('the file does not export `plugin`');
}

/** Runs a CommonJS module and returns its exports. Returns undefined if the code does not parse as CommonJS. */
function runCommonJs(code: string): PluginMessage | undefined {
  let run: ReturnType<typeof compileFunction>;
  try {
    run = compileFunction(code, ['module', 'exports']);
  } catch {
    return undefined;
  }
  const module = { exports: {} };
  run.call(module.exports, module, module.exports);
  return module.exports;
}

async function handleCall(
  loading: Promise<PluginMessage>,
  message: PluginMessage,
  signal: AbortSignal,
): Promise<PluginMessage> {
  const { id, method, connection, user } = message;
  const statements: string[] = [];
  try {
    const work = loading.then(async (loaded) => {
      const run = loaded[String(method)];
      // `extendUser` is optional, because not every system expires accounts.
      if (run === undefined && method === 'extendUser') return undefined;
      if (typeof run !== 'function') throw new Error(`the plugin does not implement ${String(method)}`);
      const connectionFields = isObject(connection) ? connection : {};
      const logStatement = (statement: string): void => void statements.push(String(statement));
      return await run.call(loaded, { ...connectionFields, signal, logStatement }, user);
    });
    const value: unknown = await untilAborted(work, signal);
    return { id, value, statements };
  } catch (error) {
    return { id, statements, error: { kind: classifyError(error), message: getErrorMessage(error) } };
  }
}

function classifyError(error: unknown): string {
  if (error instanceof Error && 'isLoginRefused' in error) return 'login-refused';
  // System call errors, such as ECONNREFUSED and ETIMEDOUT, mean that the database is unreachable.
  return error instanceof Error && 'syscall' in error ? 'unavailable' : 'refused';
}
