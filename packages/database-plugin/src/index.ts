export type { JsonObject } from '@lockstep/contract/json';
export { Secret } from '@lockstep/contract/secret';
export {
  type DatabasePlugin,
  defineDatabasePlugin,
  type PluginAccount,
  type PluginConnection,
  type PluginStatements,
} from './define.ts';
export { LoginRefused } from './login-refused.ts';
