import { defineEngine, type Engine, type EngineSpec } from '@lockstep/contract/engine';
import { applyWebhookFact } from './apply.ts';
import { type WebhookFact, webhookFacts } from './facts.generated.ts';

/** The webhook engine's definition, without routes. The routes are defined in `features/api/events`. */
export const webhookEngineSpec: EngineSpec<WebhookFact> = {
  kind: 'webhooks',
  description: 'signed webhooks',
  facts: webhookFacts,
  apply: applyWebhookFact,
  routes: [],
};

export const webhookEngine: Engine = defineEngine(webhookEngineSpec);
