import { defineReportProperties } from './report-properties.fixture.ts';

defineReportProperties({ whoCan: 0, impact: 100, tighten: 0 });
