import { defineReportProperties } from './report-properties.fixture.ts';

defineReportProperties({ whoCan: 2, impact: 2, tighten: 2 });
