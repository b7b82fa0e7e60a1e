package provider

import (
	"math"
	"regexp"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/moby/moby/api/types/container"
)

const megabyte = 1024 * 1024

// limitsModel has a field for each row of limits.
type limitsModel struct {
	Memory     types.Int64  `tfsdk:"memory"`
	MemorySwap types.Int64  `tfsdk:"memory_swap"`
	CPUs       types.String `tfsdk:"cpus"`
}

// limits are the attributes that become the container's resources, by name.
// Schema, creation, update and refresh all go by this table.
var limits = map[string]struct {
	attribute schema.Attribute
	send      func(m *limitsModel, to *container.Resources)
	refresh   func(m *limitsModel, found container.Resources)
}{
	"memory": {
		attribute: schema.Int64Attribute{
			Optional:    true,
			Description: "Memory limit in MB.",
			Validators:  []validator.Int64{int64validator.AtLeast(0)},
		},
		send:    func(m *limitsModel, to *container.Resources) { to.Memory = bytesOf(m.Memory) },
		refresh: func(m *limitsModel, found container.Resources) { m.Memory = sizeOrNull(m.Memory, found.Memory) },
	},
	"memory_swap": {
		attribute: schema.Int64Attribute{
			Optional:    true,
			Description: "Limit of memory and swap together in MB, -1 for none.",
			Validators:  []validator.Int64{int64validator.AtLeast(-1)},
		},
		send: func(m *limitsModel, to *container.Resources) { to.MemorySwap = bytesOf(m.MemorySwap) },
		refresh: func(m *limitsModel, found container.Resources) {
			m.MemorySwap = sizeOrNull(m.MemorySwap, found.MemorySwap)
		},
	},
	"cpus": {
		attribute: schema.StringAttribute{
			Optional:      true,
			Description:   "CPU limit, such as 1.5. Read back only where it is set.",
			Validators:    []validator.String{stringvalidator.RegexMatches(decimal, "must be a number such as 1.5")},
			PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()},
		},
		send: func(m *limitsModel, to *container.Resources) { to.NanoCPUs = nanoCPUs(m.CPUs) },
		refresh: func(m *limitsModel, found container.Resources) {
			// a limit that was set by hand alone must not replace a container
			if !m.CPUs.IsNull() && found.NanoCPUs != nanoCPUs(m.CPUs) {
				m.CPUs = types.StringValue(strconv.FormatFloat(float64(found.NanoCPUs)/1e9, 'f', -1, 64))
			}
		},
	},
}

var decimal = regexp.MustCompile(`^\d+(\.\d{1,9})?$`)

// nanoCPUs is 0, no limit, for an attribute that is not set.
func nanoCPUs(cpus types.String) int64 {
	number, _ := strconv.ParseFloat(cpus.ValueString(), 64)
	return int64(math.Round(number * 1e9))
}

func (m *limitsModel) resources() container.Resources {
	var resources container.Resources
	for _, limit := range limits {
		limit.send(m, &resources)
	}
	return resources
}

func (m *limitsModel) refreshLimits(found container.Resources) {
	for _, limit := range limits {
		limit.refresh(m, found)
	}
}

// bytesOf converts MB to bytes and keeps -1, which means no limit.
func bytesOf(size types.Int64) int64 {
	if size.ValueInt64() > 0 {
		return size.ValueInt64() * megabyte
	}
	return size.ValueInt64()
}

// sizeOrNull converts bytes to MB and keeps "not set" where the engine says
// the same with a zero.
func sizeOrNull(state types.Int64, bytes int64) types.Int64 {
	if bytes == 0 && state.IsNull() {
		return state
	}
	if bytes > 0 {
		bytes /= megabyte
	}
	return types.Int64Value(bytes)
}
